title: Passwords that fall due by their age are rotated on all free hosts at once
events:
  - jump: 7862400 # 91 days
  - wait: 60
  - rest
