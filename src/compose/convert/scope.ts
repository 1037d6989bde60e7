import { STACK_LABEL } from '../../api/swarm/stack.ts'
import { ShoalError } from '../../base/errors.ts'
import type { KeyPath, StackModel } from '../model.ts'

export interface Scope {
  /** The stack's name. */
  readonly stack: string
  readonly model: StackModel
  /** False for Docker's managers, which get no Shoal extensions. */
  readonly isShoal: boolean
}

/** The cluster-wide name of a network, volume, secret or config. */
export function nameOf(
  { stack }: Scope,
  key: string,
  definition: { readonly name?: string; readonly external?: boolean } | undefined,
): string {
  if (definition?.name !== undefined && definition.name !== '') return definition.name
  return definition?.external === true ? key : `${stack}_${key}`
}

export function withNamespace(
  { stack }: Scope,
  labels: Readonly<Record<string, string>> | undefined,
): Readonly<Record<string, string>> {
  return { ...labels, [STACK_LABEL]: stack }
}

/** An error with the position in the file and the key. */
export function faultAt({ model }: Pick<Scope, 'model'>, path: KeyPath, message: string): ShoalError {
  return new ShoalError('invalid-argument', 'bad-stack-file', `${placeText(model, path)}${keyText(path)}: ${message}`)
}

/** "stack.yaml:3:5: ", or empty for an unknown position. */
export function placeText(model: Pick<StackModel, 'placeOf'>, path: KeyPath): string {
  const place = model.placeOf(path)
  return place === undefined ? '' : `${place.file}:${place.line}:${place.column}: `
}

/** "services.web.ports[0].target" */
export function keyText(path: KeyPath): string {
  return path.map((step, at) => (typeof step === 'number' ? `[${step}]` : at === 0 ? step : `.${step}`)).join('')
}
