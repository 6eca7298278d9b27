# Runs this machine's priest and its backups. docs/operations/COMPOSE.md has the lines to install, restore and upgrade
# it.
# Build the image with `docker build -t paxon-parliament .`, or name another one as PARLIAMENT_IMAGE in .env.
#
# parliament.env names this machine, as in PARLIAMENT_HOST=a.example.org. The charter belongs to user 1000.
# The charter must keep its owner when you copy a changed one: docs/operations/SECURITY.md has the line for rsync.
# parliament.env takes every variable of "parliament serve --help", such as PARLIAMENT_HOLD_LEVEL=10.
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
  # Backs up after the first data, after a restore, and then daily, and keeps the last seven. The names of the files say
  # when the next one is due, so restarts push none out. A failure is logged, and tried again each minute.
  backup:
    <<: *process
    entrypoint: ["sh", "-c"]
    command:
      - |
        while true; do
          if timeout 1h parliament backup --to /data --keep 7 --if-older 1d
          then rm -f /tmp/failed; else touch /tmp/failed; fi
          sleep 60
        done
    volumes: ["./charter:/charter:ro", "backups:/data"]
    tmpfs: ["/tmp:mode=1777"]
    # It is unhealthy once a backup has been overdue for three minutes, or the parliament out of reach.
    healthcheck:
      test: ["CMD-SHELL", "test ! -e /tmp/failed"]
      interval: 20s
      retries: 9
  # For single commands, as in `docker compose run --rm tool health`; `up` does not start it. It runs as root, since it
  # works with both your files in this folder and those of user 1000.
  tool:
    <<: *process
    profiles: [tool]
    restart: "no"
    user: "0:0"
    cap_add: [CHOWN, DAC_OVERRIDE, FOWNER]
    working_dir: /here
    environment: { PARLIAMENT_CHARTER: /here/charter, PARLIAMENT_COMPOSE: "true" }
    volumes: [".:/here", "data:/data", "backups:/backups"]

volumes:
  data:
  backups:
