import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { run } from '../../support/lab.ts'
import { succeeded, type Machines } from './machines.ts'

/** The name of the file servers, at an address of the machine's loopback device. */
export const SERVER = { name: 'nas', address: '10.77.0.1' }
/** With a comma, which mount options write twice. */
export const PASSWORD = 'top,secret'
const DOWNLOAD_MS = 600_000

const SMB_CONF = `[global]
server role = standalone server
load printers = no
[media]
path = /srv/media
read only = no
force user = root`

/**
 * Installs Debian's nfs-kernel-server and samba on a machine of Debian 12. It reaches no mirror, so this host
 * downloads what the machine lacks. NFS exports /srv/nfs/open and, with root_squash, /srv/nfs/squashed; SMB shares
 * "media" with the user "films".
 */
export async function installFileServers(machines: Machines, machine: number): Promise<void> {
  const [status, folder] = [join(machines.folder, 'dpkg-status'), join(machines.folder, 'servers')]
  mkdirSync(join(folder, 'partial'), { recursive: true })
  writeFileSync(status, `${await machines.sh(machine, 'cat /var/lib/dpkg/status')}\n`)
  const places = [`Dir::State::status=${status}`, `Dir::Cache::archives=${folder}`, 'Dir::Cache::pkgcache=']
  const options = [...places, 'Debug::NoLocking=1'].flatMap(option => ['-o', option])
  const install = ['install', '-y', '--download-only', '--no-install-recommends', 'nfs-kernel-server', 'samba']
  await succeeded(run('apt-get', [...options, ...install], { timeoutMs: DOWNLOAD_MS }))
  await machines.machine(['put', machine, folder, '/tmp'])
  await machines.sh(
    machine,
    `printf '#!/bin/sh\\nexit 101\\n' >/usr/sbin/policy-rc.d; chmod +x /usr/sbin/policy-rc.d
    DEBIAN_FRONTEND=noninteractive dpkg --force-unsafe-io -i /tmp/servers/*.deb </dev/null >/tmp/dpkg.log 2>&1 ||
      { tail -20 /tmp/dpkg.log >&2; exit 1; }
    ip address add ${SERVER.address}/32 dev lo
    echo '${SERVER.address} ${SERVER.name}' >>/etc/hosts
    mkdir -p /srv/nfs/open /srv/nfs/squashed /srv/private /srv/media
    echo '/srv/nfs/open *(rw,no_root_squash,no_subtree_check)' >/etc/exports
    echo '/srv/nfs/squashed *(rw,no_subtree_check)' >>/etc/exports
    # A new NFS server accepts no new files during its grace period.
    printf '[nfsd]\\ngrace-time=10\\nlease-time=10\\n' >/etc/nfs.conf
    echo '${SMB_CONF}' >/etc/samba/smb.conf
    useradd films
    printf '%s\\n' '${PASSWORD}' '${PASSWORD}' | smbpasswd -s -a films
    systemctl start rpcbind nfs-server smbd`,
  )
}
