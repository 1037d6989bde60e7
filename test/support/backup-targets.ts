import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net'
import { homedir } from 'node:os'
import { join } from 'node:path'
import type { Variables } from '../../src/api/swarm/volume/backup-settings.ts'
import { missingPackages } from './conda-packages.ts'
import { unpackDebianPackages } from './debian-suite.ts'
import { Lab, run } from './lab.ts'
import { eventually } from './until.ts'

/** rclone as an S3 server, from conda-forge: Debian builds it without that command, and has no other such server. */
const BACKUP_TOOLS = join(homedir(), '.cache/shoal/backup-tools')
const TRIXIE_RESTIC = join(homedir(), '.cache/shoal/restic-trixie')
/** Debian 13's restic, whose errors, retries and locks differ from those of Debian 12's. */
export const NEWER_RESTIC = join(TRIXIE_RESTIC, 'usr/bin/restic')
/** A server ends by itself if its test is killed. */
const SERVER_SECONDS = '900'

/** Installs them if need be. @returns why there are none; false when they are there */
export async function missingBackupTools(): Promise<string | false> {
  await unpackNewerRestic()
  return missingPackages(BACKUP_TOOLS, 'rclone', ['rclone'])
}

export async function unpackNewerRestic(): Promise<void> {
  await unpackDebianPackages(TRIXIE_RESTIC, 'trixie', ['restic'])
}

export async function shell(script: string, ...args: readonly string[]): Promise<string> {
  const { status, stdout, stderr } = await run('bash', ['-ec', script, 'bash', ...args])
  assert.equal(status, 0, `${script}\n${stdout}${stderr}`)
  return stdout.trim()
}

/** Passes connections on to a server on the loopback interface, until it is told to fail. */
export class Cable implements Disposable {
  readonly #server: Server
  readonly #sockets = new Set<Socket>()
  #fault: { readonly kind: 'cut' | 'silent'; bytesLeft: number } | undefined

  private constructor(serverPort: number) {
    this.#server = createServer(near => {
      const far = connect(serverPort, '127.0.0.1')
      this.#join(near, far)
      this.#join(far, near)
    })
  }

  static async to(serverPort: number): Promise<Cable> {
    const cable = new Cable(serverPort)
    await new Promise<void>(resolve => cable.#server.listen(0, '127.0.0.1', resolve))
    return cable
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port
  }

  /** After so many bytes, connections are reset ('cut'), or stay open and carry nothing ('silent'). */
  fail(kind: 'cut' | 'silent', afterBytes: number): void {
    this.#fault = { kind, bytesLeft: afterBytes }
  }

  /** Whether the bytes before the fault have passed. */
  get hasFailed(): boolean {
    return (this.#fault?.bytesLeft ?? 1) <= 0
  }

  mend(): void {
    this.#fault = undefined
    for (const socket of this.#sockets) socket.destroy()
  }

  [Symbol.dispose](): void {
    this.mend()
    this.#server.close()
  }

  #join(from: Socket, to: Socket): void {
    this.#sockets.add(from)
    from.on('error', () => to.destroy())
    from.on('close', () => this.#sockets.delete(from) && to.end())
    to.on('drain', () => from.resume())
    from.on('data', chunk => {
      const fault = this.#fault
      if (fault === undefined || (fault.bytesLeft -= chunk.length) > 0) {
        if (!to.write(chunk)) from.pause()
      } else if (fault.kind === 'cut') from.resetAndDestroy()
      else from.pause()
    })
  }
}

/** A real server behind a cable. */
export interface BackupServer extends AsyncDisposable {
  readonly cable: Cable
  /** Settings, but for the passphrase, of a repository in this folder below the server's root. */
  variables(folder: string): Variables
  /** After uploads that broke off, rclone keeps a core busy and hardly answers. */
  restart(): Promise<void>
}

/** OpenSSH's server, with keys of its own in `home`. */
export async function startSftpServer(home: string, root: string): Promise<BackupServer> {
  await shell('mkdir -p /run/sshd; cd "$1"; for k in host user; do ssh-keygen -q -t ed25519 -N "" -f $k; done', home)
  const port = await freePort()
  const config = [
    `ListenAddress 127.0.0.1:${port}`,
    `HostKey ${home}/host`,
    `AuthorizedKeysFile ${home}/user.pub`,
    'PidFile none',
    // What a server prints is no warning of restic.
    `Banner ${home}/host.pub`,
    'StrictModes no',
    'UsePAM yes',
    'PasswordAuthentication no',
    'KbdInteractiveAuthentication no',
    'Subsystem sftp internal-sftp',
    'ForceCommand internal-sftp',
  ]
  writeFileSync(join(home, 'sshd_config'), `${config.join('\n')}\n`)
  return serve(port, ['/usr/sbin/sshd', '-D', '-f', join(home, 'sshd_config')], (cablePort, folder) => ({
    RESTIC_REPOSITORY: `sftp://root@127.0.0.1:${cablePort}/${root}/${folder}`,
    SSH_PRIVATE_KEY: readFileSync(join(home, 'user'), 'utf8'),
    SSH_KNOWN_HOSTS: `[127.0.0.1]:${cablePort} ${readFileSync(join(home, 'host.pub'), 'utf8')}`,
  }))
}

/** rclone's S3 server over TLS, which checks signatures. Its buckets are the folders of `root`. */
export async function startS3Server(home: string, root: string): Promise<BackupServer> {
  mkdirSync(root, { recursive: true })
  const [certificate, key] = [join(home, 's3.crt'), join(home, 's3.key')]
  await shell(
    'openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=s3 ' +
      '-addext subjectAltName=IP:127.0.0.1 -out "$1" -keyout "$2"',
    ...[certificate, key],
  )
  const port = await freePort()
  const argv = [
    ...[join(BACKUP_TOOLS, 'bin/rclone'), 'serve', 's3', root, '--config', '/dev/null', '--addr', `127.0.0.1:${port}`],
    ...['--auth-key', 'test-id,test-secret', '--cert', certificate, '--key', key, '--dir-cache-time', '0'],
  ]
  return serve(port, argv, (cablePort, folder) => ({
    RESTIC_REPOSITORY: `s3:https://127.0.0.1:${cablePort}/${folder}`,
    AWS_ACCESS_KEY_ID: 'test-id',
    AWS_SECRET_ACCESS_KEY: 'test-secret',
    CA_CERTIFICATE: readFileSync(certificate, 'utf8'),
  }))
}

/** The same server beside the hosts of a lab, over plain HTTP. */
export async function startLabS3(lab: Lab): Promise<Disposable & { readonly root: string; readonly settings: string }> {
  assert.equal(await missingPackages(BACKUP_TOOLS, 'rclone', ['rclone']), false)
  const [root, address] = [join(lab.folder, 's3'), '10.99.0.254:9000']
  mkdirSync(root)
  const argv = [
    ...['netns', 'exec', `${lab.name}-lan`, 'timeout', '1800', join(BACKUP_TOOLS, 'bin/rclone'), 'serve', 's3', root],
    ...['--config', '/dev/null', '--addr', address, '--auth-key', 'test-id,test-secret'],
  ]
  const child = spawn('ip', argv, { stdio: 'ignore' })
  await eventually(
    'the S3 server answers',
    30_000,
    async () => (await lab.lab('client', 'curl', '-s', address)).status === 0 || undefined,
  )
  const settings =
    `RESTIC_REPOSITORY=s3:http://${address}/backups\nRESTIC_PASSWORD=passphrase\n` +
    `AWS_ACCESS_KEY_ID=test-id\nAWS_SECRET_ACCESS_KEY=test-secret\n`
  return { root, settings, [Symbol.dispose]: () => void child.kill() }
}

async function serve(
  port: number,
  argv: readonly string[],
  variables: (cablePort: number, folder: string) => Variables,
): Promise<BackupServer> {
  let stop = await startServer(port, argv)
  const cable = await Cable.to(port)
  return {
    cable,
    variables: folder => variables(cable.port, folder),
    async restart() {
      await stop()
      stop = await startServer(port, argv)
    },
    async [Symbol.asyncDispose]() {
      cable[Symbol.dispose]()
      await stop()
    },
  }
}

/** @returns a function that stops it */
async function startServer(port: number, argv: readonly string[]): Promise<() => Promise<void>> {
  const child = spawn('timeout', [SERVER_SECONDS, ...argv], { stdio: 'ignore' })
  const ended = new Promise(resolve => child.once('exit', resolve))
  await eventually(`${argv[0]} listens`, 30_000, async () => {
    const socket = connect(port, '127.0.0.1')
    await new Promise((resolve, reject) => socket.once('connect', resolve).once('error', reject))
    return socket.destroy()
  })
  return async () => {
    child.kill()
    await ended
  }
}

async function freePort(): Promise<number> {
  using cable = await Cable.to(0)
  return cable.port
}
