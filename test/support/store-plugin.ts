import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { run } from './lab.ts'

/** config.json of store-plugin.c, spelled as in Docker's documents. */
const CONFIG = {
  description: 'Volumes in folders',
  documentation: 'https://example.com/store',
  entrypoint: ['/store'],
  interface: { types: ['docker.volumedriver/1.0'], socket: 'store.sock' },
  network: { type: 'host' },
  propagatedMount: '/mnt/store',
  env: [
    { name: 'LABEL', description: 'Shown in the status', settable: ['value'], value: 'default' },
    { name: 'FIXED', value: 'yes' },
  ],
  args: { name: 'args', settable: ['value'], value: [] },
  mounts: [
    { name: 'host', source: '/usr/share', destination: '/host', type: 'bind', options: ['bind'], settable: ['source'] },
  ],
  linux: { capabilities: ['CAP_SYS_ADMIN'], devices: [{ name: 'log', path: '/dev/kmsg' }] },
}

/**
 * Makes a folder for `docker plugin create` with store-plugin.c.
 * @param config fields that replace those of its config.json
 */
export async function buildStorePlugin(folder: string, version: string, config: object = {}): Promise<string> {
  mkdirSync(join(folder, 'rootfs'), { recursive: true })
  writeFileSync(join(folder, 'config.json'), JSON.stringify({ ...CONFIG, ...config }))
  const program = join(folder, 'rootfs/store')
  const built = await run('gcc', ['-static', `-DVERSION="${version}"`, '-o', program, 'test/support/store-plugin.c'])
  if (built.status !== 0) throw new Error(built.stderr)
  return folder
}
