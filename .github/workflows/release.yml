# Publishes the package and the image when a tag such as v1.2.3 is pushed. docs/internals/RELEASING.md says what the
# owner of the repository has to set up first.
name: Release

on:
  push:
    tags: ["v*"]

permissions: {}

jobs:
  # The build runs the code of many dependencies, so it has a job of its own, which may publish nothing.
  pack:
    name: Build the package
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: "26"
          package-manager-cache: false
      - name: Compare the tag with the version
        run: |
          version=$(node -p "require('./package.json').version")
          if [ "$GITHUB_REF_NAME" != "v$version" ]; then
            echo "The tag is $GITHUB_REF_NAME, but package.json has the version $version." >&2
            exit 1
          fi
      - run: npm ci --ignore-scripts
      # npm accepts the provenance only if the package names the repository in which it was built.
      - name: Pack
        run: |
          npm pkg set repository.type=git "repository.url=git+$GITHUB_SERVER_URL/$GITHUB_REPOSITORY.git"
          npm pack
      - uses: actions/upload-artifact@v7
        with:
          name: package
          path: paxon-*.tgz
          if-no-files-found: error

  tests:
    needs: pack
    permissions:
      contents: read
    uses: ./.github/workflows/ci.yml
    with:
      all: true

  image:
    name: Publish the image
    needs: tests
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    permissions:
      contents: read
      packages: write
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: docker/setup-qemu-action@v4
      - uses: docker/setup-buildx-action@v4
      - uses: docker/login-action@v4
        with:
          registry: ghcr.io
          username: ${{ github.actor }}
          password: ${{ github.token }}
      # The image gets the tags 1.2.3 and latest, and its name in lower case.
      - id: names
        uses: docker/metadata-action@v6
        with:
          images: ghcr.io/${{ github.repository }}
          tags: type=semver,pattern={{version}}
      - uses: docker/build-push-action@v7
        with:
          context: .
          platforms: linux/amd64,linux/arm64
          push: true
          tags: ${{ steps.names.outputs.tags }}
          labels: ${{ steps.names.outputs.labels }}

  tarball:
    name: Attach the tarball to the release
    needs: image
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: package
      # Users' lock files have the tarball's checksum, so one that is attached already is never replaced.
      - name: Attach
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          if gh release view "$GITHUB_REF_NAME" > /dev/null; then
            gh release upload "$GITHUB_REF_NAME" ./paxon-*.tgz
          else
            gh release create "$GITHUB_REF_NAME" ./paxon-*.tgz --verify-tag --notes 'CHANGELOG.md says what is new, and what you must do.'
          fi

  # This comes last, because an image can be pushed again, while npm takes each version only once.
  npm:
    name: Publish the package
    needs: tarball
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    environment: npm
    permissions:
      id-token: write
    steps:
      # Staging needs npm 11.15 or later, which the latest Node 26 has.
      - uses: actions/setup-node@v7
        with:
          node-version: "26"
          check-latest: true
          package-manager-cache: false
      - uses: actions/download-artifact@v8
        with:
          name: package
      # npm lets only a package that exists name a trusted publisher, so the first version needs a token. That
      # version is only staged, and the owner approves it with the second factor.
      - name: Publish
        env:
          NPM_TOKEN: ${{ secrets.NPM_TOKEN }}
        run: |
          command=(publish)
          if [ -n "$NPM_TOKEN" ]; then
            address=$(npm config get registry)
            echo "${address#*:}:_authToken=\${NPM_TOKEN}" > .npmrc
            command=(stage publish)
          fi
          npm "${command[@]}" ./paxon-*.tgz --provenance --access public
