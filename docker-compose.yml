# A god and five priests. Start them with `docker compose up`; docs/operations/CONTAINERS.md shows what to do with them.
name: parliament

x-process: &process
  image: paxon-parliament
  # No registry has this image: the service `secret` builds it.
  pull_policy: never
  init: true
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  # Without a maximum of retries, because Docker counts them over a container's whole life. A priest that has stopped
  # for good (exit code 70 or 74) is restarted too, but ends again at once.
  restart: on-failure
  depends_on: { secret: { condition: service_completed_successfully } }
  stop_grace_period: 5s
  logging:
    driver: json-file
    options: { max-size: 10m, max-file: "3" }

x-priest: &priest
  <<: *process
  command: ["priest"]
  healthcheck: &live
    # A priest that answers is healthy, even if it is absent, not founded yet or cut off from the others. A restart would
    # not help then.
    # The check uses bash, because starting Node every 3 s would cost more than the priest itself.
    test:
      [
        "CMD",
        "bash",
        "-c",
        "exec 3<>/dev/tcp/127.0.0.1/4701 && printf 'GET /live HTTP/1.0\\r\\n\\r\\n' >&3 && grep -q '^HTTP/1.1 200' <&3",
      ]
    interval: 3s
    timeout: 5s
    retries: 3
    # On a busy machine a process needs more than three checks to start. `up --wait` would give it up.
    start_period: 60s

x-client-settings: &client-settings
  PARLIAMENT_LOG_LEVEL: ${PARLIAMENT_LOG_LEVEL:-info}
  # `cp tour.env .env` makes the logs readable for people.
  PARLIAMENT_LOG_FORMAT: ${PARLIAMENT_LOG_FORMAT:-json}
  PARLIAMENT_SECRET_FILE: /secret/secret
  PARLIAMENT_GOD: ws://god:4700
  PARLIAMENT_AT: ws://alpha:4701,ws://beta:4701,ws://gamma:4701,ws://delta:4701,ws://epsilon:4701

x-client: &client
  <<: *process
  environment: *client-settings
  volumes: ["secret:/secret:ro"]

# Commands work inside a priest's container too: docker compose exec alpha parliament status
x-settings: &settings
  <<: *client-settings
  PARLIAMENT_DIR: /data
  PARLIAMENT_LISTEN: 0.0.0.0:4701
  # The console, which god serves.
  PARLIAMENT_ALLOW_ORIGIN: http://127.0.0.1:4700
  # By default the priests keep no messagebooks. tour.env switches them on, and limits their size.
  PARLIAMENT_MESSAGEBOOK: ${PARLIAMENT_MESSAGEBOOK:-}
  PARLIAMENT_MESSAGEBOOK_LIMIT: ${PARLIAMENT_MESSAGEBOOK_LIMIT:-}
  # How much of old decrees the ledgers keep, and after how many decrees the priests save a snapshot.
  PARLIAMENT_HISTORY: ${PARLIAMENT_HISTORY:-}
  PARLIAMENT_SNAPSHOT_EVERY: ${PARLIAMENT_SNAPSHOT_EVERY:-}

services:
  # Creates a random secret at the first start, in a volume that only these containers share.
  secret:
    image: paxon-parliament
    pull_policy: never
    build:
      context: .
      network: ${BUILD_NETWORK:-default}
    entrypoint:
      [
        "sh",
        "-c",
        "test -s /secret/secret || (umask 077 && head -c 32 /dev/urandom | sha256sum | cut -c 1-64 > /secret/new && sync /secret/new && mv /secret/new /secret/secret && sync /secret)",
      ]
    network_mode: none
    read_only: true
    cap_drop: [ALL]
    volumes: ["secret:/secret"]

  # No priest depends on god: once founded, the parliament runs without it.
  god:
    <<: *process
    command: ["god"]
    volumes: ["secret:/secret:ro"]
    environment: {
        <<: *client-settings,
        # The priests log nothing more once they are up, unless somebody writes. So god says when the parliament works.
        PARLIAMENT_GREET: "true",
        # With an empty value god founds nothing, as it should once the roll has changed.
        PARLIAMENT_FOUND: "${PARLIAMENT_FOUND-alpha,beta,gamma,delta,epsilon}",
        PARLIAMENT_LISTEN: "0.0.0.0:4700",
        PARLIAMENT_GOD: "ws://127.0.0.1:4700",
        # For `docker compose exec god parliament url`, whose URL is for programs on the host.
        PARLIAMENT_PUBLISHED_AT: "ws://alpha:4701=ws://127.0.0.1:4701,ws://beta:4701=ws://127.0.0.1:4702,ws://gamma:4701=ws://127.0.0.1:4703,ws://delta:4701=ws://127.0.0.1:4704,ws://epsilon:4701=ws://127.0.0.1:4705",
        # The console. Whoever opens it with #token=… may make priests absent, if a token is set.
        PARLIAMENT_CHAMBER: "http://127.0.0.1:4700",
        PARLIAMENT_CHAMBER_TOKEN: "${PARLIAMENT_CHAMBER_TOKEN:-}",
      }
    ports: ["127.0.0.1:4700:4700"]
    healthcheck:
      <<: *live
      test:
        [
          "CMD",
          "bash",
          "-c",
          "exec 3<>/dev/tcp/127.0.0.1/4700 && printf 'GET /live HTTP/1.0\\r\\n\\r\\n' >&3 && grep -q '^HTTP/1.1 200' <&3",
        ]

  # Each priest is a service, because `--scale` gives a container neither a name nor a volume of its own.
  # For a sixth, copy one, give it a name, a port and a volume of its own, and list that volume under `audit` too.
  # Other priests reach a priest by its name in the containers' network, citizens by its port on this machine.
  alpha:
    <<: *priest
    environment:
      {
        <<: *settings,
        PARLIAMENT_NAME: alpha,
        PARLIAMENT_ADVERTISE: "ws://alpha:4701",
        PARLIAMENT_ADVERTISE_CITIZENS: "ws://127.0.0.1:4701",
      }
    ports: ["127.0.0.1:4701:4701"]
    volumes: ["alpha:/data", "secret:/secret:ro"]
  beta:
    <<: *priest
    environment:
      {
        <<: *settings,
        PARLIAMENT_NAME: beta,
        PARLIAMENT_ADVERTISE: "ws://beta:4701",
        PARLIAMENT_ADVERTISE_CITIZENS: "ws://127.0.0.1:4702",
      }
    ports: ["127.0.0.1:4702:4701"]
    volumes: ["beta:/data", "secret:/secret:ro"]
  gamma:
    <<: *priest
    environment:
      {
        <<: *settings,
        PARLIAMENT_NAME: gamma,
        PARLIAMENT_ADVERTISE: "ws://gamma:4701",
        PARLIAMENT_ADVERTISE_CITIZENS: "ws://127.0.0.1:4703",
      }
    ports: ["127.0.0.1:4703:4701"]
    volumes: ["gamma:/data", "secret:/secret:ro"]
  delta:
    <<: *priest
    environment:
      {
        <<: *settings,
        PARLIAMENT_NAME: delta,
        PARLIAMENT_ADVERTISE: "ws://delta:4701",
        PARLIAMENT_ADVERTISE_CITIZENS: "ws://127.0.0.1:4704",
      }
    ports: ["127.0.0.1:4704:4701"]
    volumes: ["delta:/data", "secret:/secret:ro"]
  epsilon:
    <<: *priest
    environment:
      {
        <<: *settings,
        PARLIAMENT_NAME: epsilon,
        PARLIAMENT_ADVERTISE: "ws://epsilon:4701",
        PARLIAMENT_ADVERTISE_CITIZENS: "ws://127.0.0.1:4705",
      }
    ports: ["127.0.0.1:4705:4701"]
    volumes: ["epsilon:/data", "secret:/secret:ro"]

  # Two clients that write every few seconds and compete for a lock: docker compose --profile citizens up
  ada:
    <<: *client
    profiles: [citizens]
    # The priests are healthy before the founding. A read waits for that, so that the first writes do not time out.
    entrypoint:
      &after-founding [
        "sh",
        "-c",
        'parliament get colour --deadline 30s >/dev/null 2>&1; exec parliament "$$@"',
        "client",
      ]
    command: ["citizen", "--name", "ada", "--deadline", "2s"]
    depends_on: &all-priests
      alpha: { condition: service_healthy }
      beta: { condition: service_healthy }
      gamma: { condition: service_healthy }
      delta: { condition: service_healthy }
      epsilon: { condition: service_healthy }
  bob:
    <<: *client
    profiles: [citizens]
    entrypoint: *after-founding
    command: ["citizen", "--name", "bob", "--deadline", "2s"]
    depends_on: *all-priests

  # The command line, in a container of its own, which needs no particular priest and starts none:
  # docker compose run --rm parliament status
  parliament:
    <<: *client
    profiles: [parliament]
    depends_on: {}
    restart: "no"

  # Checks that all ledgers agree and satisfy the paper's conditions, whether the priests run or not:
  # docker compose run --rm audit [--trace] [--decree N] [--json]
  audit:
    <<: *process
    profiles: [audit]
    network_mode: none
    depends_on: {}
    restart: "no"
    # Each volume has the folder of one priest. `audit` expects all of them in one folder.
    entrypoint: ["sh", "-c", 'ln -s /volumes/*/* /tmp && exec parliament audit /tmp "$$@"', "audit"]
    tmpfs: ["/tmp"]
    volumes:
      - alpha:/volumes/alpha:ro
      - beta:/volumes/beta:ro
      - gamma:/volumes/gamma:ro
      - delta:/volumes/delta:ro
      - epsilon:/volumes/epsilon:ro

volumes:
  secret:
  alpha:
  beta:
  gamma:
  delta:
  epsilon:
