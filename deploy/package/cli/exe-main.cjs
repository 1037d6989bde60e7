/** The main script of shoal.exe: runs the command line's bundle, whose files are assets of the executable. */
const { getAsset } = require('node:sea')
const { runInThisContext } = require('node:vm')

const loaded = new Map()

function load(name) {
  if (!name.startsWith('./')) return require(name)
  const [file, member] = name.split('#')
  if (member !== undefined) return load(file)[member]()
  if (!loaded.has(name)) {
    const part = { exports: {} }
    loaded.set(name, part)
    runInThisContext(getAsset(name.slice(2), 'utf8'), { filename: name.slice(2) })(part.exports, load, part)
  }
  return loaded.get(name).exports
}

load('./main.cjs')
