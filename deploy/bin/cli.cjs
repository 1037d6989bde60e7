/** Runs the command line's bundle with the code that V8 compiled in an earlier run: a short command takes half as long. */
const { closeSync, existsSync, openSync, readFileSync, readdirSync, renameSync, writeSync } = require('node:fs')
const { Script } = require('node:vm')

const folder = `${__dirname}/../../bundle/src/cli/`
/** All parts are held open, so that an upgrade during a long command cannot mix two versions. */
const files = new Map(
  readdirSync(folder)
    .filter(file => file.endsWith('.cjs'))
    .map(file => [`./${file}`, openSync(folder + file, 'r')]),
)
/** Marks the code of a part that has not run yet, and so lacks its functions. The first use makes better code. */
const UNUSED = '.unused'
const parts = new Map()

process.once('exit', keep)
load('./main.cjs')

function load(name) {
  if (!name.startsWith('./')) return require(name)
  const [file, member] = name.split('#')
  if (member !== undefined) return load(file)[member]()
  if (!parts.has(name)) {
    const part = { ...compile(name), exports: {} }
    parts.set(name, part)
    part.script.runInThisContext()(part.exports, load, part)
  }
  return parts.get(name).exports
}

function compile(name) {
  const filename = folder + name.slice(2)
  const text = readFileSync(files.get(name), 'latin1')
  // It begins with its hash.
  const cacheFile = `${folder}${text.slice(2, 18)}.${process.version}`
  const hasRun = existsSync(cacheFile)
  let cachedData
  try {
    cachedData = readFileSync(hasRun ? cacheFile : cacheFile + UNUSED)
  } catch {
    // The first run.
  }
  const script = new Script(text, { filename, cachedData })
  return { script, cacheFile, hasRun, isCached: script.cachedDataRejected === false }
}

/** Keeps the code of all parts, also unused ones: after an installation, only root's first run may write here. */
function keep() {
  if ([...parts.values()].every(({ hasRun, isCached }) => hasRun && isCached)) return
  try {
    for (const name of new Set([...parts.keys(), ...files.keys()])) {
      const { script, cacheFile, hasRun, isCached } = parts.get(name) ?? compile(name)
      if (isCached && (hasRun || !parts.has(name))) continue
      const unfinished = `${cacheFile}.${process.pid}`
      const file = openSync(unfinished, 'wx')
      writeSync(file, script.createCachedData())
      closeSync(file)
      renameSync(unfinished, parts.has(name) ? cacheFile : cacheFile + UNUSED)
    }
  } catch {
    // No place for it.
  }
}
