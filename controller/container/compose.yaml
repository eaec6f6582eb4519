# A controller with PostgreSQL. The directory `site` beside this file has what /etc/site-controller would, and `.env` has
# POSTGRES_PASSWORD, of letters and digits. See docs/install.md.
name: site-controller

services:
  controller:
    image: site-controller
    build: {context: ../.., dockerfile: controller/container/Containerfile}
    depends_on:
      database: {condition: service_healthy}
    environment:
      SITE_CONTROLLER_DATABASE: postgres://site:${POSTGRES_PASSWORD:?set it in .env}@database/site
    ports: ["1079:1079", "127.0.0.1:1080:1080"]
    volumes:
      - ./site:/etc/site-controller:ro
      # The passwords of BMCs, which are not in the database.
      - logins:/var/lib/site-controller
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    ulimits: {nofile: 524288, core: 0}
    stop_grace_period: 30s
    restart: unless-stopped

  database:
    image: docker.io/library/postgres:17
    environment:
      POSTGRES_USER: site
      POSTGRES_PASSWORD: ${POSTGRES_PASSWORD:?set it in .env}
    volumes: ["database:/var/lib/postgresql/data"]
    healthcheck:
      # Over TCP: while the image sets a database up, it listens on its socket only.
      test: [CMD, pg_isready, --host, 127.0.0.1, --username, site]
      interval: 2s
      retries: 30
    restart: unless-stopped

volumes:
  database:
  logins:
