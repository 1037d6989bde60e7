import { accessSync, constants, existsSync, rmSync } from 'node:fs'
import { connect } from 'node:net'
import { messageOf, ShoalError } from '../../../src/base/errors.ts'
import { runProgram } from '../../../src/system/run-program.ts'
import type { PeerSettings, WireGuardPeer, WireGuardSettings } from '../wireguard.ts'

/** Path in Debian's package wireguard-go. */
const PROGRAM = '/usr/bin/wireguard-go'
const TUN = '/dev/net/tun'
const SOCKETS = '/var/run/wireguard'
const START_TIMEOUT_MS = 5_000
const RESPONSE_TIMEOUT_MS = 5_000
const EADDRINUSE = 98

/**
 * Whether wireguard-go can run. It is the fallback for kernels without WireGuard: one process for each device,
 * configured through a Unix socket.
 */
export function hasWireGuardProgram(): boolean {
  try {
    accessSync(PROGRAM, constants.X_OK)
    return existsSync(TUN)
  } catch {
    return false
  }
}
/** Whether wireguard-go serves a device of this name. */
export function isUserspaceDevice(name: string): boolean {
  return existsSync(socketOf(name))
}
const socketOf = (name: string): string => `${SOCKETS}/${name}.sock`

/** Starts wireguard-go. It moves to the background once the device exists, and exits with the device. */
export async function startWireGuardProgram(name: string): Promise<void> {
  // A killed process leaves its socket.
  rmSync(socketOf(name), { force: true })
  const signal = AbortSignal.timeout(START_TIMEOUT_MS)
  const failure = await runProgram([PROGRAM, name], {
    stdio: 'ignore',
    environment: { LOG_LEVEL: 'error' },
    signal,
  }).then(({ status, endedBy }) => (status === 0 ? undefined : `it ended with ${endedBy ?? status}`), messageOf)
  if (failure !== undefined)
    throw new ShoalError('failed-precondition', 'wireguard-missing', `${PROGRAM} does not start: ${failure}`)
  // Wait until wireguard-go responds: it dies if the device changes namespaces before its setup has finished.
  await sendCommand(name, ['get=1'])
}

export async function configureProgram(name: string, settings: WireGuardSettings): Promise<void> {
  const { privateKey, listenPort, peers } = settings
  const lines = [
    'set=1',
    ...(privateKey === undefined ? [] : [`private_key=${hex(privateKey)}`]),
    ...(listenPort === undefined ? [] : [`listen_port=${listenPort}`]),
    ...peers.flatMap(peerLines),
  ]
  const errno = Number(/^errno=(-?\d+)/m.exec(await sendCommand(name, lines))?.[1] ?? -1)
  if (errno === -EADDRINUSE) throw portTaken(listenPort)
  if (errno !== 0) throw new ShoalError('internal', 'wireguard-failed', `wireguard-go refuses its settings: ${errno}`)
}

export function portTaken(port: number | undefined): ShoalError {
  return new ShoalError('conflict', 'address-in-use', `UDP port ${port} is in use`)
}

function peerLines(peer: PeerSettings): readonly string[] {
  const key = `public_key=${hex(peer.publicKey)}`
  if ('isRemoved' in peer) return [key, 'remove=true']
  const { endpoint, address, keepaliveSeconds } = peer
  const host = endpoint.ip.includes(':') ? `[${endpoint.ip}]` : endpoint.ip
  return [
    key,
    `endpoint=${host}:${endpoint.port}`,
    `persistent_keepalive_interval=${keepaliveSeconds}`,
    'replace_allowed_ips=true',
    `allowed_ip=${address}/32`,
  ]
}

export async function programPeers(name: string): Promise<readonly WireGuardPeer[]> {
  const peers: WireGuardPeer[] = []
  for (const line of (await sendCommand(name, ['get=1'])).split('\n')) {
    const [key = '', value = ''] = line.split('=')
    const last = peers.at(-1)
    if (key === 'public_key')
      peers.push({ publicKey: Buffer.from(value, 'hex').toString('base64'), lastHandshakeMs: 0 })
    else if (key === 'last_handshake_time_sec' && last !== undefined)
      peers[peers.length - 1] = { ...last, lastHandshakeMs: Number(value) * 1000 }
  }
  return peers
}

const hex = (base64: string): string => Buffer.from(base64, 'base64').toString('hex')

/** Sends one command; the answer ends with an empty line. */
async function sendCommand(name: string, lines: readonly string[]): Promise<string> {
  return await new Promise((resolve, reject) => {
    let answer = ''
    const fail = (why: string): void => {
      socket.destroy()
      reject(new ShoalError('internal', 'wireguard-failed', `wireguard-go for ${name}: ${why}`))
    }
    const socket = connect(socketOf(name), () => socket.write(`${lines.join('\n')}\n\n`))
    socket.setEncoding('utf8').setTimeout(RESPONSE_TIMEOUT_MS, () => fail('no answer'))
    socket.on('error', error => fail(error.message))
    socket.on('close', () => fail('it ended'))
    socket.on('data', (text: string) => {
      answer += text
      if (!answer.endsWith('\n\n')) return
      resolve(answer)
      socket.end()
    })
  })
}
