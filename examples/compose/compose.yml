# Paxon as one more service beside an app, for development and CI. It is not for production, because it has one priest,
# no TLS and no secret. In this folder of a clone, run: docker compose up --wait paxon && docker compose run --rm app
name: paxon-example

services:
  paxon:
    build:
      # In your own file, give the git URL of Paxon here.
      context: ../..
      # Set BUILD_NETWORK=host if the build cannot download packages.
      network: ${BUILD_NETWORK:-default}
    # Compose builds it once. After an update of the clone, add --build to `up`.
    image: paxon-example
    pull_policy: never
    command: up --listen 0.0.0.0 --advertise paxon --insecure
    init: true
    volumes: ["paxon:/data"]
    # Anybody who reaches this port can read and write, so only this machine may.
    ports: ["127.0.0.1:4701:4701"]
    healthcheck:
      test: ["CMD", "node", "-e", "fetch('http://127.0.0.1:4701/ready').then(({ ok }) => process.exit(ok ? 0 : 1))"]
      interval: 3s
      start_period: 60s

  # This stands for your app. It borrows Paxon's image only because that has Node and the package.
  app:
    image: paxon-example
    pull_policy: never
    entrypoint: ["node", "/app/app.js"]
    volumes: ["./app.js:/app/app.js:ro"]
    environment:
      PARLIAMENT_URL: ws://paxon:4701
    depends_on:
      paxon: { condition: service_healthy }

volumes:
  paxon:
