title: Passwords that fall due by their age are rotated on all free hosts at once
shows:
  - {check: free_fleet, says: [rotate their passwords at once]}
events:
  - jump: 7862400 # 91 days
  - wait: 60
