import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { join } from 'node:path'
import { ApiClient } from '../../../../src/client/api-client.ts'
import { CURL, run, type Output } from '../../../support/lab.ts'
import type { Peer } from '../../../support/peer.ts'

export const ENGINES = ['docker', 'shoal'] as const
export const WAIT_MS = 120_000
const SERVER_SECONDS_MAX = '600'

/** dockerd or Shoal on the first host of a lab that has both. */
export class Engine {
  readonly socket: string
  readonly api: ApiClient
  readonly #peer: Peer

  constructor(peer: Peer, name: (typeof ENGINES)[number]) {
    this.#peer = peer
    this.socket = join(peer.folder, 'h1', `${name}.sock`)
    this.api = new ApiClient({ kind: 'unix', path: this.socket })
  }

  /** The stock CLI, with arguments that are separated by spaces. */
  async docker(words: string): Promise<string> {
    return must(run('docker', ['-H', `unix://${this.socket}`, ...words.split(' ')]))
  }

  /** Runs a server on the host until it is disposed. Leading NAME=VALUE words are its variables. */
  serve(...command: readonly string[]): Disposable {
    const { script, name } = this.#peer
    const env = { ...process.env, LAB: name, DOCKER_HOST: `unix://${this.socket}` }
    const args = [script, 'exec', '1', 'timeout', SERVER_SECONDS_MAX, 'env', ...command]
    const server = spawn('bash', args, { env, stdio: 'ignore' })
    return { [Symbol.dispose]: () => void server.kill() }
  }

  async fetch(port: number, path: string): Promise<string> {
    return must(this.#peer.lab('exec', '1', ...CURL, `http://127.0.0.1:${port}${path}`))
  }
}

export async function startShoal(peer: Peer): Promise<void> {
  await must(peer.lab('start', '1'))
  await new Engine(peer, 'shoal').docker(`import ${peer.folder}/busybox.tar busybox`)
}

async function must(work: Promise<Output>): Promise<string> {
  const { status, stdout, stderr } = await work
  assert.equal(status, 0, stderr)
  return stdout.trim()
}
