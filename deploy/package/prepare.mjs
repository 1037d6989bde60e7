/** Builds what the npm package holds. npm runs this for `npm install`, for `npm pack` and to install from a git URL. */
import '../setup/check-node.cjs'
import { existsSync } from 'node:fs'
import { node, npm } from './programs.mjs'

// The compiler is absent where npm installed only what running needs.
if (existsSync('node_modules/typescript-native')) {
  npm(['run', '--silent', 'build'])
  node(['deploy/package/bundle.mjs'])
}
