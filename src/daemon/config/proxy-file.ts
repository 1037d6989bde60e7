/** Passes the daemon's proxy settings to its manager in a file, because the manager outlives daemon restarts. */
import { rmSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Logger } from '../../base/logger.ts'
import type { Proxies } from '../../system/proxy-rules.ts'
import { replaceFileSync } from '../../system/replace-file.ts'

const FILE = 'proxies.json'

export function writeProxies(execFolder: string, proxies: Proxies, logger: Logger): void {
  const path = join(execFolder, FILE)
  try {
    if (proxies.http === undefined && proxies.https === undefined) rmSync(path, { force: true })
    else replaceFileSync(path, JSON.stringify(proxies), { sync: false })
  } catch (err) {
    // A daemon must start on a full disk.
    logger.warn('cannot pass the proxies to the manager, which sends alerts and orders certificates', { err })
  }
}

export async function readProxies(execFolder: string): Promise<Proxies> {
  const text = await readFile(join(execFolder, FILE), 'utf8').catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return '{}'
    throw error
  })
  return JSON.parse(text) as Proxies
}
