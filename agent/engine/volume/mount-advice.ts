import { isAbsolute } from 'node:path'
import { fileShareOf, shareText, type FileShare } from './file-share.ts'
import { isBindVolume } from './local-options.ts'
import type { VolumeOptions } from './volume-driver.ts'

/** Names of errnos, and the likely cause with its remedy. */
type Advice = readonly (readonly [codes: string, text: string])[]

const NO_RESPONSE_CODES = 'TIMEOUT ETIMEDOUT EINPROGRESS EHOSTUNREACH ENETUNREACH'

const ADVICE: Readonly<Record<FileShare['protocol'], Advice>> = {
  nfs: [
    [
      NO_RESPONSE_CODES,
      'the server does not answer; check its address, that it is up, and that firewalls allow TCP port 2049',
    ],
    [
      'ECONNREFUSED',
      'no NFS server listens there; start it, or add nfsvers=4 to o if it offers only version 4, without rpcbind',
    ],
    [
      'EACCES EPERM',
      'the server does not export this folder to this host; check the path and the allowed clients in its /etc/exports',
    ],
    [
      'ENOENT ENOTDIR',
      'the server has no such folder, or does not export it to this host; create or export it. With version 4 the ' +
        'path is relative to the export with fsid=0, if there is one',
    ],
    [
      'EPROTONOSUPPORT EOPNOTSUPP ENOTSUP',
      'the server or this kernel lacks the NFS version; set nfsvers=4 or nfsvers=3 in o',
    ],
    ['ESTALE', 'the folder was removed or replaced on the server; stop all containers that use the volume'],
    [
      'EINVAL',
      'the kernel rejects an option; use device=:/PATH and o=addr=SERVER,nfsvers=4 without options of fstab such as ' +
        'nofail, and see dmesg',
    ],
  ],
  cifs: [
    [
      NO_RESPONSE_CODES,
      'the server does not answer; check its address, that it is up, and that firewalls allow TCP port 445',
    ],
    ['ECONNREFUSED', 'no SMB server listens there; start it, or check the address and the option port'],
    [
      'EACCES EPERM',
      'the server refuses the login or this user; check username, password and domain in o. A comma in a password ' +
        'is written twice',
    ],
    ['ENOENT ENXIO ENOTDIR', 'the server has no such share, or no such folder in it; check the name in device'],
    [
      'EHOSTDOWN EOPNOTSUPP ENOTSUP',
      'the server is down, or speaks another version of SMB; check it, or set vers=3.0 or vers=2.1 in o',
    ],
    [
      'EINVAL',
      'the kernel rejects an option; use device=//SERVER/SHARE and o=username=USER,password=PASSWORD (credentials= ' +
        'does not work, and a comma in a password is written twice), and see dmesg',
    ],
  ],
}

/**
 * Explains why a local volume did not mount: what it is, the likely cause, and the remedy.
 * @param code the errno's name, or TIMEOUT
 */
export function mountAdvice(options: VolumeOptions, code: string): string | undefined {
  const { type = '', device = '' } = options
  const share = fileShareOf(options)
  if (share !== undefined) {
    const text =
      code === 'ENODEV'
        ? noFileSystem(share.protocol)
        : (ADVICE[share.protocol].find(([codes]) => codes.split(' ').includes(code))?.[1] ??
          "see dmesg on this host and the server's log")
    return `${shareText(share)}: ${text}`
  }
  if (isBindVolume(options)) return bindAdvice(device, code)
  if (code !== 'ENODEV') return undefined
  return type === 'none' ? 'type=none needs o=bind' : noFileSystem(type)
}

function bindAdvice(folder: string, code: string): string | undefined {
  if (code === 'ENOTDIR') return `${folder} is not a folder; mount a single file with --mount type=bind`
  if (code === 'TIMEOUT') return `the file system of ${folder} does not answer; check its server`
  if (code !== 'ENOENT') return undefined
  return isAbsolute(folder)
    ? `the folder ${folder} does not exist on this host; create it, for a service on every node that may run it`
    : `the folder ${folder} is a relative path; give device as an absolute one`
}

function noFileSystem(type: string): string {
  return (
    `the kernel of this host has no ${type} file system; run "modprobe ${type}", and if that fails install the ` +
    "kernel's extra modules or a kernel that has it"
  )
}
