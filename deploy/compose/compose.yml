# Runs this machine's priest, and a daily backup. On each machine, build the image from the Dockerfile with
# `docker build -t paxon-parliament .`, or name another one as PARLIAMENT_IMAGE in .env. Put the charter beside this
# file, and run:
#
#   sudo chown -R 1000 charter
#   echo PARLIAMENT_HOST=a.example.org > parliament.env
#   docker compose up -d
#
# Then, once and on any machine:
#
#   docker compose exec priest parliament found
#
# The charter must keep its owner when you copy a changed one: docs/SECURITY.md has the line for rsync.
# parliament.env takes every variable of "parliament serve --help", such as PARLIAMENT_HOLD_LEVEL=4.
name: parliament

x-process: &process
  image: ${PARLIAMENT_IMAGE:-paxon-parliament}
  env_file: parliament.env
  environment: { PARLIAMENT_CHARTER: /charter }
  init: true
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  restart: unless-stopped
  stop_grace_period: 5s
  logging:
    driver: json-file
    options: { max-size: 10m, max-file: "3" }

services:
  priest:
    <<: *process
    command: ["serve", "--dir", "/data"]
    ports: ["4701:4701"]
    # The folder is mounted, and not each file: a container would keep the old one when a file is replaced.
    volumes: ["./charter:/charter:ro", "data:/data"]
    healthcheck:
      test:
        [
          "CMD",
          "bash",
          "-c",
          "exec 3<>/dev/tcp/127.0.0.1/4701 && printf 'GET /live HTTP/1.0\\r\\n\\r\\n' >&3 && grep -q '^HTTP/1.1 200' <&3",
        ]
      interval: 5s
      timeout: 5s
      start_period: 60s
  # Keeps the last seven backups; `docker compose cp backup:/data backups` copies them out. The age of the files says
  # when the next one is due, so restarts push none out. A failure is logged, and tried again each minute.
  backup:
    <<: *process
    entrypoint: ["sh", "-c"]
    command:
      - |
        while true; do
          find /data -name '*.backup' -mmin -1440 | grep -q . || parliament backup --to /data --keep 7
          sleep 60
        done
    volumes: ["./charter:/charter:ro", "backups:/data"]
    # It is unhealthy while no backup is younger than 25 hours.
    healthcheck:
      test: ["CMD-SHELL", "find /data -name '*.backup' -mmin -1500 | grep -q ."]
      interval: 1m

volumes:
  data:
  backups:
