import { existsSync, lstatSync, mkdirSync, readlinkSync, realpathSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'

const MAIN = fileURLToPath(new URL('./csi-plugin-main.js', import.meta.url))

/**
 * Makes a folder for `docker plugin create` with csi-plugin-main.ts. Node.js, this checkout and mount(8) are mounted
 * from the host. Its settings are ZONE and IS_MINIMAL.
 * @param storage the folder for its volumes
 */
export function buildCsiPlugin(folder: string, storage: string): string {
  mkdirSync(join(folder, 'rootfs'), { recursive: true })
  mkdirSync(join(storage, 'fail'), { recursive: true })
  const libraries = ['/lib', '/lib64'].filter(path => existsSync(path))
  const links = libraries.filter(path => lstatSync(path).isSymbolicLink())
  for (const link of links) symlinkSync(readlinkSync(link), join(folder, 'rootfs', link))
  const borrowed = [
    '/usr',
    ...libraries.filter(path => !links.includes(path)),
    dirname(dirname(process.execPath)),
    process.cwd(),
    realpathSync('node_modules'),
  ]
  const config = {
    description: 'CSI volumes in folders',
    documentation: 'https://example.com/folders',
    entrypoint: [process.execPath, MAIN],
    interface: { types: ['docker.csicontroller/1.0', 'docker.csinode/1.0'], socket: 'csi.sock' },
    network: { type: 'host' },
    propagatedMount: '/data/published',
    env: [
      { name: 'CSI_ENDPOINT', value: '/run/docker/plugins/csi.sock' },
      { name: 'ZONE', settable: ['value'], value: 'a' },
      { name: 'IS_MINIMAL', settable: ['value'], value: '' },
    ],
    mounts: [
      ...[...new Set(borrowed)].map(path => ({
        source: path,
        destination: path,
        type: 'bind',
        options: ['bind', 'ro'],
      })),
      { source: storage, destination: '/storage', type: 'bind', options: ['bind'] },
    ],
    linux: { capabilities: ['CAP_SYS_ADMIN'] },
  }
  writeFileSync(join(folder, 'config.json'), JSON.stringify(config))
  return folder
}
