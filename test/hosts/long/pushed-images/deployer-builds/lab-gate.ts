import assert from 'node:assert/strict'
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { ApiClient } from '../../../../../src/client/api-client.ts'
import { certificatePair } from '../../../../support/certificate-pair.ts'
import { forwardPort } from '../../../../support/forward-port.ts'
import { run, type Lab, type Output } from '../../../../support/lab.ts'
import { eventually } from '../../../../support/until.ts'

const PORT = 7443

/** The holder of a token. */
export interface LabDeployer {
  readonly api: ApiClient
  shoal(...words: readonly string[]): Promise<Output>
}

/** The HTTPS gate of a lab's first host, as `localhost`. */
export class LabGate implements Disposable {
  /** For that host's daemon.json. */
  readonly settings: object
  readonly #lab: Lab
  readonly #pairPath: string
  #forward: Promise<{ readonly port: number } & Disposable> | undefined

  constructor(lab: Lab) {
    this.#lab = lab
    this.#pairPath = join(lab.folder, 'gate.pem')
    writeFileSync(this.#pairPath, certificatePair('localhost'))
    this.settings = {
      dashboard: `tcp://0.0.0.0:${PORT}`,
      'dashboard-cert': this.#pairPath,
      'dashboard-key': this.#pairPath,
    }
  }

  /** @param logins "USER:PASSWORD" by registry */
  async deployer(name: string, stacks: string, logins: Readonly<Record<string, string>> = {}): Promise<LabDeployer> {
    const { port } = await (this.#forward ??= forwardPort(this.#lab, 1, PORT))
    const created = await this.#lab.shoal(1, 'token', 'create', name, '--stack', stacks)
    assert.equal(created.status, 0, created.stderr)
    const token = created.stdout.trim()
    const config = mkdtempSync(join(this.#lab.folder, 'config-'))
    const auths = Object.entries(logins).map(([registry, login]) => [registry, { auth: btoa(login) }] as const)
    writeFileSync(join(config, 'config.json'), JSON.stringify({ auths: Object.fromEntries(auths) }))
    const env = {
      SHOAL_HOST: `https://localhost:${port}`,
      SHOAL_TOKEN: token,
      NODE_EXTRA_CA_CERTS: this.#pairPath,
      DOCKER_CONFIG: config,
    }
    const api = new ApiClient({
      kind: 'tcp',
      host: 'localhost',
      port,
      tls: { ca: readFileSync(this.#pairPath) },
      token,
    })
    await eventually('the gate knows the token', 30_000, () => api.get('/version'))
    return { api, shoal: (...words) => run('deploy/bin/shoal', words, { env }) }
  }

  [Symbol.dispose](): void {
    void this.#forward?.then(forward => forward[Symbol.dispose]())
  }
}
