import { existsSync, readFileSync } from 'node:fs'
import { chmod, mkdir, readFile, writeFile } from 'node:fs/promises'
import { connect } from 'node:net'
import { join } from 'node:path'
import { ifPresent } from './machine-store.ts'
import { linkOf, macOf, UPLINK } from './network.ts'
import type { Programs } from './programs.ts'

const SOCKET_TIMEOUT_MS = 5000

export interface Hardware {
  readonly cpus: number
  readonly memoryMib: number
  /** qemu takes the first that it can initialize. */
  readonly accelerators: readonly string[]
}

/** Some cloud hosts have a /dev/kvm without hardware virtualization (PVM), on which an ordinary guest hangs. */
export function hasKvm(): boolean {
  return existsSync('/dev/kvm') && /^flags.* (vmx|svm)\b/m.test(readFileSync('/proc/cpuinfo', 'utf8'))
}

/** In qemu's options a comma is written twice. */
const escaped = (path: string): string => path.replaceAll(',', ',,')

/** Resolves when qemu runs in the background, and has created the tap device. */
export async function startQemu(
  programs: Programs,
  machine: { readonly folder: string; readonly address: string } & Hardware,
  signal: AbortSignal,
): Promise<void> {
  const { folder, address } = machine
  const file = (name: string): string => escaped(join(folder, name))
  const options = [
    ['-machine', 'q35'],
    ...machine.accelerators.map(name => ['-accel', name]),
    // Emulation is faster with a simple processor.
    ['-cpu', machine.accelerators.includes('kvm') ? 'max' : 'Westmere'],
    ['-smp', String(machine.cpus), '-m', String(machine.memoryMib)],
    ['-nodefaults', '-display', 'none', '-device', 'VGA', '-device', 'virtio-rng-pci'],
    ['-daemonize', '-pidfile', join(folder, 'pid')],
    ['-chardev', `file,id=console,path=${file('console.log')}`, '-serial', 'chardev:console'],
    ['-chardev', `socket,id=monitor,path=${file('monitor')},server=on,wait=off`, '-mon', 'monitor,mode=control'],
    ['-drive', `if=none,id=disk,format=qcow2,discard=unmap,file=${file('disk.qcow2')}`],
    ['-device', 'virtio-blk-pci,drive=disk,bootindex=0'],
    ['-drive', `if=none,id=seed,driver=vvfat,label=CIDATA,read-only=on,dir=${file('seed')}`],
    ['-device', 'virtio-blk-pci,drive=seed'],
    ['-netdev', `tap,id=bridge,ifname=${linkOf(address)},script=no,downscript=no`],
    ['-device', `virtio-net-pci,netdev=bridge,romfile=,mac=${macOf(address)}`],
    ['-netdev', `user,id=uplink,net=${UPLINK.subnet},ipv6=off`],
    ['-device', `virtio-net-pci,netdev=uplink,romfile=,mac=${UPLINK.mac}`],
  ]
  signal.throwIfAborted()
  // The start is not interrupted. qemu would look as if it ran, and end when it notices that its parent is gone.
  await programs.run('qemu-system-x86_64', options.flat(), new AbortController().signal)
  // Make the PID file world-readable, so that users other than root can query the machine's state.
  await chmod(join(folder, 'pid'), 0o644)
}

/** The PID of the machine's qemu, if it is running. Checks the command line, in case the PID has been reused. */
export async function qemuPid(folder: string): Promise<number | undefined> {
  const file = join(folder, 'pid')
  const pid = Number(await ifPresent(readFile(file, 'utf8')))
  if (!(pid > 0)) return undefined
  const words = (await ifPresent(readFile(`/proc/${pid}/cmdline`, 'utf8')))?.split('\0')
  return words?.includes(file) === true ? pid : undefined
}

export async function pressPowerButton(folder: string): Promise<void> {
  const commands = ['qmp_capabilities', 'system_powerdown'].map(execute => JSON.stringify({ execute })).join('\n')
  await exchange({ path: join(folder, 'monitor') }, commands, /"return"[^]*"return"/)
}

export function answersSsh(address: string): Promise<boolean> {
  return exchange({ host: address, port: 22 }, '', /^SSH-/)
}

/**
 * Connects, sends `request`, and returns whether the response matches `expected` before the socket closes or times out.
 */
function exchange(
  target: { path: string } | { host: string; port: number },
  request: string,
  expected: RegExp,
): Promise<boolean> {
  return new Promise(resolve => {
    let response = ''
    const socket = connect({ ...target, timeout: SOCKET_TIMEOUT_MS }, () => socket.write(request))
    socket.on('data', (chunk: Buffer) => {
      response += chunk.toString()
      if (expected.test(response) || response.length > 4096) socket.destroy()
    })
    socket.on('timeout', () => socket.destroy())
    socket.on('error', () => undefined)
    socket.on('close', () => resolve(expected.test(response)))
  })
}

/** Writes cloud-init's NoCloud files, as JSON, which is YAML too. qemu presents the folder as a FAT volume. */
export async function writeSeed(folder: string, name: string, address: string, publicKey: string): Promise<void> {
  const nic = (name: string, mac_address: string, subnet: object) => ({
    type: 'physical',
    name,
    mac_address,
    subnets: [{ type: 'static', ...subnet }],
  })
  const uplink = { address: UPLINK.address, gateway: UPLINK.gateway, dns_nameservers: [UPLINK.nameServer] }
  const config = [nic('eth0', macOf(address), { address: `${address}/24` }), nic('eth1', UPLINK.mac, uplink)]
  const user = {
    disable_root: false,
    ssh_authorized_keys: [publicKey],
    // Generate only an Ed25519 host key: under emulation, an RSA key takes a minute.
    ssh_genkeytypes: ['ed25519'],
    manage_etc_hosts: true,
    apt: { preserve_sources_list: true },
  }
  await mkdir(folder, { recursive: true })
  await writeFile(join(folder, 'meta-data'), JSON.stringify({ 'instance-id': name, 'local-hostname': name }))
  await writeFile(join(folder, 'network-config'), JSON.stringify({ version: 1, config }))
  await writeFile(join(folder, 'user-data'), `#cloud-config\n${JSON.stringify(user)}\n`)
}
