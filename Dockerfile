# One image for god, the priests and the command line. docker-compose.yml shows how to run them.
FROM node:24-bookworm-slim AS build
WORKDIR /app
ENV NPM_CONFIG_AUDIT=false NPM_CONFIG_FUND=false NPM_CONFIG_LOGLEVEL=error
COPY package.json package-lock.json .npmrc tsconfig.json ./
COPY scripts/build-chamber.js scripts/link-package.js scripts/
COPY packages packages
RUN --mount=type=cache,target=/npm-cache npm ci --ignore-scripts --cache /npm-cache \
  && node_modules/.bin/tsc -b && node scripts/build-chamber.js && node scripts/link-package.js \
  && npm prune --omit=dev
# Remove what only compilers and debuggers read, and binaries for other platforms.
RUN find . \( -name '*.ts' -o -name '*.cts' -o -name '*.mts' -o -name '*.map' -o -name '*.tsbuildinfo' -o -name '*.md' \) -type f -delete \
  && rm -rf packages/*/src packages/*/test packages/*/tsconfig.json node_modules/zod/src \
  && find node_modules -path '*/prebuilds/*' -prune ! -name "linux-$(node -p process.arch)*" -exec rm -rf {} +

FROM node:24-bookworm-slim
ENV NODE_ENV=production
# A new volume gets the owner of the folder that it is mounted on, so these folders belong to the user that runs the
# program.
RUN install -d -o node -g node /data /secret \
  && ln -s /app/packages/parliament/bin/parliament.js /usr/local/bin/parliament
COPY --from=build /app /app
USER node
WORKDIR /data
ENTRYPOINT ["node", "/app/packages/parliament/bin/parliament.js"]
CMD ["--help"]
