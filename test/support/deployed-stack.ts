import { StackService } from '../../manager/stack/stack-service.ts'
import { createTestStore } from '../../manager/store/test-store.ts'
import { make } from '../../src/api/codec/codec.ts'
import type { StackDeployRequest } from '../../src/api/engine/stack-json.ts'
import { convertStack } from '../../src/compose/convert/convert-stack.ts'
import type { StackModel } from '../../src/compose/model.ts'
import { readStackFile, exportStackFile, type StackFileSources } from '../../src/daemon/stack-files/stack-files.ts'
import { managerFeatures } from '../../src/features/manager.ts'
import { stackChangeToJson, stackContentFromJson } from '../../src/http/convert/stack.ts'
import { API_VERSION_MAX } from '../../src/http/server/api-version.ts'
import { FakeClock } from '../../src/platform/clock/fake-clock.ts'
import { SeededRandom } from '../../src/platform/clock/seeded-random.ts'

export const DIGEST = `sha256:${'a'.repeat(64)}`
const { signal } = new AbortController()

/** A cluster with the model deployed as "app", with credentials and with what it calls external. */
export async function deployed(model: StackModel, { isShoal = true, edit = (json: string): string => json } = {}) {
  const external = (section: Readonly<Record<string, { readonly name?: string; readonly external?: boolean }>>) =>
    Object.values(section).flatMap(({ name = '', external }) => (external ? [{ name }] : []))
  const data = Buffer.from('x')
  const { store } = await createTestStore({
    hooks: managerFeatures(),
    objects: [
      {
        cluster: {
          id: 'c',
          spec: { annotations: { labels: { 'shoal.allow': 'privileged' } } },
          rootCa: { joinTokens: { manager: 'token' } },
        },
      },
      { network: { id: 'in', spec: { annotations: { name: 'ingress' }, ingress: true } } },
      ...[{ name: 'host' }, { name: 'bridge' }, ...external(model.networks).filter(({ name }) => name !== 'host')].map(
        (annotations, at) => ({ network: { id: `n${at}`, spec: { annotations } } }),
      ),
      ...external(model.secrets).map((annotations, at) => ({ secret: { id: `s${at}`, spec: { annotations, data } } })),
      ...external(model.configs).map((annotations, at) => ({ config: { id: `c${at}`, spec: { annotations, data } } })),
    ],
  })
  const service = new StackService({ store, clock: new FakeClock(), random: new SeededRandom(1) })
  const call = (json: StackDeployRequest) =>
    make('ChangeStackRequest', { name: 'app', prune: true, content: stackContentFromJson(json, API_VERSION_MAX) })
  const request = JSON.parse(
    edit(JSON.stringify(convertStack({ stack: 'app', model, isShoal }).request)),
  ) as StackDeployRequest
  const RegistryAuth = Object.fromEntries((request.Services ?? []).map(({ Name = '' }) => [Name, 'c2VjcmV0']))
  await service.deploy(call({ ...request, RegistryAuth }), signal)
  const sources: StackFileSources = {
    control: { list: async (kind: 'service') => store.view().list(kind) } as StackFileSources['control'],
    askRegistry: async image => (image === 'web:2' ? { Descriptor: { digest: DIGEST } } : undefined),
    signal,
  }
  const requestOf = async (text: string) => call((await readStackFile('app', text, sources)).request)
  return {
    containers: () =>
      store
        .view()
        .list('service')
        .flatMap(({ spec }) => spec?.task?.container ?? []),
    file: () => exportStackFile('app', sources),
    deploy: async (text: string) => service.deploy(await requestOf(text), signal),
    changes: async (text: string) =>
      service
        .plan(await requestOf(text))
        .changes.map(stackChangeToJson)
        .filter(({ Action }) => Action !== 'none')
        .map(({ Name, Action, Fields }) => [Action, Name, ...Fields.map(({ Path }) => Path)].join(' ')),
  }
}
