/** Reads what the cluster has observed along the addresses of a stack. */
import { someNames } from '../../api/swarm/trouble/new-trouble.ts'
import { ERRORS_REMEDY } from '../../api/swarm/trouble/start-remedy.ts'
import { ShoalError } from '../../base/errors.ts'
import {
  faultText,
  type AddressReportJson,
  type StackAddresses,
  type StackAddressesRequest,
} from '../../features/ingress/model.ts'
import type { CliContext } from '../cli-context.ts'
import { stackPath } from './stack-services.ts'
import type { StartFailure } from './start-failure.ts'

/** Older managers lack the route, and so refuse it to deployers. */
const KINDS_OF_OLDER_MANAGERS = ['not-found', 'not-implemented', 'permission-denied']

/** The services run, but a request along an address got no answer. */
export class AddressFailure extends ShoalError {
  readonly fault: NonNullable<AddressReportJson['Fault']>

  constructor(stack: string, fault: AddressFailure['fault'], warnings: readonly string[]) {
    const logs = `shoal service logs ${fault.Service}`
    const remedy =
      fault.Status === undefined
        ? `Check its port, its protocol, and that it listens on 0.0.0.0: ${logs}`
        : `See why: ${logs}\n${ERRORS_REMEDY}`
    const lines = [`${stack} is not up: ${faultText(fault)}`, ...(fault.Service === '' ? [] : [remedy]), ...warnings]
    super('failed-precondition', 'stack-failed', lines.join('\n'))
    this.fault = fault
  }
}

/** @returns undefined if the managers are too old to say */
export async function readAddresses(
  context: CliContext,
  stack: string,
  request: StackAddressesRequest,
): Promise<StackAddresses | undefined> {
  try {
    return await context.api().post(stackPath(stack, 'addresses'), request)
  } catch (error) {
    if (error instanceof ShoalError && KINDS_OF_OLDER_MANAGERS.includes(error.kind)) return undefined
    throw error
  }
}

/** The failure of a revision, as an AddressFailure if an address is its cause. */
export async function withAddressCause(
  context: CliContext,
  { stack, revision }: { readonly stack: string; readonly revision: number },
  failure: StartFailure,
): Promise<StartFailure | AddressFailure> {
  const seen = revision === 0 ? undefined : await readAddresses(context, stack, { Revision: revision, Services: [] })
  const fault = seen?.Report?.Fault
  return fault?.Reason === failure.reason ? new AddressFailure(stack, fault, proxyWarnings(seen?.Report)) : failure
}

/** One for each cause, with the nodes that do not serve. */
export function proxyWarnings(report: AddressReportJson | undefined): readonly string[] {
  const faults = report?.ProxyFaults ?? []
  return [...new Set(faults.map(({ Problem }) => Problem))].map(problem => {
    const names = someNames(faults.filter(({ Problem }) => Problem === problem).map(({ Hostname }) => Hostname))
    return `The HTTP ingress does not serve on ${names}: ${problem}`
  })
}
