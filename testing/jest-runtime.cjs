const { statSync } = require('node:fs')
const { Script } = require('node:vm')
const Runtime = require('jest-runtime').default

/** A global of jest's sandbox is slow to look up, so each module gets these as variables when it is loaded. */
const HOT_GLOBALS = `Array, ArrayBuffer, BigInt, Boolean, Buffer, DataView, Error, Float64Array, Infinity, Int32Array, JSON,
  Map, Math, Number, Object, Promise, Reflect, RegExp, Set, String, Symbol, Uint8Array, Uint32Array, WeakMap, WeakSet`

/** The compiled modules of this process, by their paths. They hold code only: each test file runs them anew. */
const compiled = new Map()

function scriptOf(source, filename, parameters) {
  const known = compiled.get(filename)
  if (known?.source === source) return known.script
  const head = `(({ ${HOT_GLOBALS.replace('\n', '')} }) => (function (${parameters}) {`
  const script = new Script(`${head}\n${source.replace(/^#!/, '//')}\n}))(this)`, { filename, lineOffset: -1 })
  compiled.set(filename, { source, script })
  return script
}

/** A worker's resolver remembers the files that it has found, except those that `moduleNameMapper` leads to. */
function rememberMappedNames(resolver) {
  if (Object.hasOwn(resolver, 'resolveStubModuleName')) return
  const resolve = resolver.resolveStubModuleName.bind(resolver)
  const found = new Map()
  resolver.resolveStubModuleName = (from, name, options) => {
    const key = `${from}\0${name}`
    if (!found.has(key)) found.set(key, resolve(from, name, options))
    return found.get(key)
  }
}

/** What jest has made of each file in this process, by its path. */
const transformed = new Map()

/** Jest would read each source again for each test file, although it has the result of its transform. */
function rememberTransforms(cache) {
  const transform = cache.transform.bind(cache)
  cache.transform = (filename, options) => {
    const { mtimeMs } = statSync(filename)
    const key = `${options?.isInternalModule === true} ${filename}`
    let known = transformed.get(key)
    if (known?.mtimeMs !== mtimeMs) {
      known = { mtimeMs, code: transform(filename, options), sourceMap: cache.sourceMaps.get(filename) }
      transformed.set(key, known)
    }
    if (known.sourceMap !== undefined) cache.sourceMaps.set(filename, known.sourceMap)
    return known.code
  }
}

/** Jest's loader of modules, without the work that it would repeat for each test file. */
module.exports = class extends Runtime {
  constructor(config, environment, resolver, transformer, cacheFS, coverage, ...others) {
    super(config, environment, resolver, transformer, cacheFS, coverage, ...others)
    rememberMappedNames(resolver)
    if (!coverage.collectCoverage) rememberTransforms(this.executor.transformCache)
    const parameters = this.executor.injectedModuleParameters
    this.executor.compile = (source, filename) => {
      const context = environment.getVmContext()
      return context && scriptOf(source, filename, parameters).runInContext(context)
    }
  }
}
