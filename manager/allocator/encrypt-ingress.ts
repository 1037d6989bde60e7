/** Encrypts the ingress network while it is in use. All nodes complete a step before the next begins (D-936). */
import type { EncryptionStep, Network } from '../../src/api/generated/objects.ts'
import { awaitedNodes, canEncrypt, wantsEncryption } from '../store/ingress-encryption.ts'
import type { StoreView } from '../store/object-store.ts'
import type { Allocation } from './allocation.ts'

export function encryptIngress(allocation: Allocation): void {
  const network = allocation.ingress()
  if (network?.state === undefined || network.spec === undefined || 'encrypted' in network.state.options) return
  const { state, spec } = network
  const encryptionStep = nextStep(allocation.view, network)
  if (encryptionStep === state.encryptionStep) return
  if (encryptionStep !== 'done') return allocation.putNetwork({ ...network, state: { ...state, encryptionStep } })
  allocation.putNetwork({
    ...network,
    spec: { ...spec, driver: { name: 'overlay', options: { ...spec.driver?.options, encrypted: '' } } },
    state: { ...state, encryptionStep, options: { ...state.options, encrypted: '' } },
  })
}

/**
 * At `receive` nodes also accept encrypted packets, at `send` they send only those, at `done` they accept only those.
 */
function nextStep(view: StoreView, network: Network): EncryptionStep | undefined {
  const step = network.state?.encryptionStep
  if (step !== 'send' && !(wantsEncryption(view) && view.list('node').every(canEncrypt))) return undefined
  if (step === undefined) return 'receive'
  if (awaitedNodes(view, network).length > 0) return step
  return step === 'receive' ? 'send' : 'done'
}
