# Runs one priest on this host, and god if COMPOSE_PROFILES=god. Use the same file on each host, with an .env beside it:
#
#   PRIEST_NAME=alpha              the name of this priest
#   PRIEST_HOST=a.example.org      the name under which other hosts and citizens reach this host
#   GOD_HOST=a.example.org         a host that runs god
#   COMPOSE_PROFILES=god           on each host that runs god
#
# It may also have:
#
#   GOD_FOUND=alpha,beta,gamma     the priests of the founding, by default these. Once it is over, write GOD_FOUND=
#   GOD_OTHERS=ws://b.example.org:4700,ws://c.example.org:4700     the addresses of further gods
#   PARLIAMENT_IMAGE=paxon-parliament
#   PARLIAMENT_SECRET=./secret     the file of the secret
#
# Variables of your shell beat those of .env, so none has a name such as HOST, which many shells set.
#
# All hosts need the same secret: create it with `openssl rand -hex 32 > secret`, then chown 1000 and chmod 400.
name: parliament

x-process: &process
  image: ${PARLIAMENT_IMAGE:-paxon-parliament}
  init: true
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  # With on-failure, Docker does not start the containers when the machine boots: see docs/DEPLOYMENT.md.
  restart: on-failure
  stop_grace_period: 5s
  logging:
    driver: json-file
    options: { max-size: 10m, max-file: "3" }

services:
  priest:
    <<: *process
    command: ["priest"]
    environment:
      PARLIAMENT_NAME: ${PRIEST_NAME:?put it into .env, the name of this priest}
      PARLIAMENT_GOD: ws://${GOD_HOST:?put it into .env, a host that runs god}:4700,${GOD_OTHERS:-}
      PARLIAMENT_DIR: /data
      PARLIAMENT_LISTEN: 0.0.0.0:4701
      PARLIAMENT_ADVERTISE: ws://${PRIEST_HOST:?put it into .env, the name of this host}:4701
      PARLIAMENT_SECRET_FILE: /run/secrets/parliament
      # For commands inside the container: docker compose exec priest parliament status
      PARLIAMENT_AT: ws://127.0.0.1:4701
    secrets: [parliament]
    ports: ["4701:4701"]
    volumes: ["data:/data"]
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
  god:
    <<: *process
    profiles: [god]
    command: ["god"]
    environment:
      PARLIAMENT_FOUND: ${GOD_FOUND-alpha,beta,gamma}
      PARLIAMENT_LISTEN: 0.0.0.0:4700
      PARLIAMENT_SECRET_FILE: /run/secrets/parliament
    secrets: [parliament]
    ports: ["4700:4700"]

volumes:
  data:

secrets:
  parliament:
    file: ${PARLIAMENT_SECRET:-./secret}
