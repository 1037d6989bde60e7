import assert from 'node:assert/strict'
import { test } from 'node:test'
import { validateIngressLabels } from '../../api/swarm/http/ingress-settings.ts'
import { rethrowWithFlags } from './http-settings.ts'

test("the managers' refusal of a setting names its flag", async () => {
  for (const [name, flag] of [
    ['acme-challenge', '--acme-challenge'],
    ['acme-eab-kid', '--acme-eab-kid'],
    ['keep-alive', '--http-keep-alive'],
    ['trusted-proxies', '--http-trusted-proxies'],
  ]) {
    const update = async (): Promise<void> => validateIngressLabels({ [`shoal.http.${name}`]: 'x' })
    await assert.rejects(update().catch(rethrowWithFlags), { message: new RegExp(`^${flag}: `) })
  }
})
