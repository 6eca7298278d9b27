#!/usr/bin/env node
// The command line of the package `paxon`, in a clone too.

// npm only warns about a Node that `engines` excludes.
const [major, minor] = process.versions.node.split('.').map(Number)
if (major < 26 || (major === 26 && minor < 6)) {
  console.error(`parliament: Node ${process.version} is too old. Install Node 26.6 or later`)
  process.exit(2)
}

// To import `node:fs` would also load what it loads on demand.
const { existsSync } = process.getBuiltinModule('node:fs')
const program = new URL('../dist/parliament.js', import.meta.url)
if (!existsSync(program)) {
  console.error(
    'parliament: the package paxon is not built. In a clone, run "npm run build". If it was installed with ' +
      '--ignore-scripts, install it again with scripts allowed, or from a tarball that "npm pack" has made',
  )
  process.exit(2)
}
await import(program.href)
