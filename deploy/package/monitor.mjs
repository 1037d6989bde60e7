/** node deploy/package/monitor.mjs: compiles the container monitor where that is possible. Only the daemon needs it. */
import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { run } from './programs.mjs'

const FIND_TOOLS = 'command -v make && echo "#include <openssl/sha.h>" | ${CC:-cc} -E -'

if (process.platform === 'linux') {
  if (spawnSync('sh', ['-c', FIND_TOOLS], { stdio: 'ignore' }).status === 0)
    run('make', ['-s', '-C', join(import.meta.dirname, '../../agent/monitor')])
  else console.error('Built the command line only. A daemon on this computer would need gcc, make and libssl-dev.')
}
