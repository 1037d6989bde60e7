/**
 * node deploy/setup/check-node.cjs [--linux]: checks Node.js and the system before anything is changed. It is the first
 * step of npm's scripts, so it must load on old versions of Node.js, and where there is no bash.
 */
const { engines } = require('../../package.json')

function fail(message) {
  console.error(message)
  process.exit(1)
}

/** Whether this Node.js is in a range such as ">=24" or "^22.12". */
function isIn(range) {
  const [major, minor] = process.versions.node.split('.').map(Number)
  const [leastMajor, leastMinor = 0] = range.match(/\d+/g).map(Number)
  return major === leastMajor ? minor >= leastMinor : major > leastMajor && range.includes('>=')
}

if (process.argv.includes('--linux') && process.platform !== 'linux')
  fail('This needs Linux: use "npm run start:docker" for the demo, or "npm run install:cli" to manage servers.')

if (!engines.node.split('||').some(isIn)) {
  const command = `sudo env "PATH=$PATH" npm run ${process.env.npm_lifecycle_event || 'start'}`
  fail(
    `Shoal needs Node.js ${engines.node.match(/[\d.]+/g).join(' or ')}, and this is ${process.versions.node}: ` +
      'install a newer one from https://nodejs.org/en/download' +
      (process.env.SUDO_USER ? `\nIf you have one that sudo does not find, run: ${command}` : ''),
  )
}
