# One image for god, the priests and the command line. docker-compose.yml shows how to run them.
FROM node:26-bookworm-slim AS build
WORKDIR /app
ENV NPM_CONFIG_AUDIT=false NPM_CONFIG_FUND=false NPM_CONFIG_LOGLEVEL=error
COPY package.json package-lock.json .npmrc tsconfig*.json ./
COPY scripts/build-* scripts/
COPY bin bin
COPY docs/operations/RUNBOOK.md docs/operations/
COPY packages packages
RUN --mount=type=cache,target=/npm-cache npm ci --ignore-scripts --cache /npm-cache \
  && node scripts/build-package.ts && npm prune --omit=dev --ignore-scripts
# Remove what only compilers, debuggers and browsers read, and binaries for other platforms.
RUN rm -rf packages node_modules/@paxon docs scripts node_modules/zod/src dist/browser dist/cjs dist/types \
  && find . \( -name '*.ts' -o -name '*.cts' -o -name '*.mts' -o -name '*.map' -o -name '*.md' \) -type f -delete \
  && find node_modules -path '*/prebuilds/*' -prune ! -name "linux-$(node -p process.arch)*" -exec rm -rf {} +

FROM node:26-bookworm-slim
ENV NODE_ENV=production
# A new volume gets the owner of the folder that it is mounted on, so these folders belong to the user that runs the
# program.
RUN install -d -o node -g node /data /backups /secret \
  && ln -s /app/bin/paxon.js /usr/local/bin/parliament \
  && ln -s /app/bin/paxon.js /usr/local/bin/paxon
COPY --from=build /app /app
USER node
WORKDIR /data
ENTRYPOINT ["node", "/app/bin/paxon.js"]
CMD ["--help"]
