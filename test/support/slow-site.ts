import { setTimeout as sleep } from 'node:timers/promises'
import { LabProject } from './lab-project.ts'
import type { Lab } from './lab.ts'

const HOST = 'store.example.com'
/** A visitor leaves after this many seconds. */
const PATIENCE_S = '4'
const PAUSE_MS = 500
const OK = String.raw`printf 'Content-Type: text/plain\r\n\r\nok'`
/** Uses two clock ticks of CPU time, which is 20 ms on a processor of any speed. */
const SPIN = 'until read -r s </proc/$$/stat && set -- $s && shift 13 && [ $(($1 + $2)) -ge 2 ]; do :; done'
const SCRIPTS = {
  search: `${SPIN}; ${OK}`,
  pay: String.raw`printf 'Status: 500 Broken\r\n\r\n'`,
  export: `dd if=/dev/zero of=/dev/null bs=200M count=1 2>/dev/null; ${OK}`,
}

/** The stack `store`. Below /cgi-bin, `search` needs some CPU, `pay` fails, and `export` is killed for memory. */
export class SlowSite {
  readonly project: LabProject
  readonly #lab: Lab

  constructor(lab: Lab) {
    this.#lab = lab
    this.project = new LabProject(lab, 'store')
    for (const [name, script] of Object.entries(SCRIPTS)) this.project.save(`#!/bin/sh\n${script}\n`, name)
    const copy = `COPY ${Object.keys(SCRIPTS).join(' ')} /www/cgi-bin/`
    this.project.save(`FROM busybox\n${copy}\nRUN chmod +x /www/cgi-bin/* && echo ok >/www/index.html\n`, 'Dockerfile')
  }

  async deploy(cpus: number): Promise<void> {
    const labels = { 'shoal.http': HOST, 'shoal.http.port': '80', 'shoal.http.tls': 'off' }
    const deploy = { replicas: 2, labels, resources: { limits: { cpus: `${cpus}`, memory: '64M' } } }
    const web = { build: '.', init: true, restart: 'always', command: 'httpd -f -h /www', deploy }
    this.project.save({ services: { web: { ...web, environment: { CURRENCY: 'EUR' } } } })
    await this.project.run('up')
  }

  async get(...paths: readonly string[]): Promise<void> {
    const options = ['-sgZ', '--parallel-immediate', '-m', PATIENCE_S, '-H', `Host: ${HOST}`]
    await this.#lab.lab('client', 'curl', ...options, ...paths.map(path => `http://10.99.0.1${path}`))
  }

  /** Sends visitors to the front page and the search, until the result is disposed. */
  visit(): AsyncDisposable {
    const end = new AbortController()
    const visit = async (): Promise<void> => {
      for (; !end.signal.aborted; await sleep(PAUSE_MS))
        await this.get('/', '/', ...Array<string>(6).fill('/cgi-bin/search'))
    }
    const visiting = visit()
    return {
      [Symbol.asyncDispose]: async () => {
        end.abort()
        await visiting
      },
    }
  }
}
