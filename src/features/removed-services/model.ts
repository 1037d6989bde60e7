/** The service label that remembers --host, so that a later deployment without the flag keeps the host name. */
export const HOST_LABEL = 'shoal.up.host'

/** What `shoal up` had chosen for the removed services of a stack. */
export interface RemovedServicesJson {
  /** The value of HOST_LABEL, by service name. */
  readonly Hosts: Readonly<Record<string, string>>
  /** The host name of the node that has the files, by host path. */
  readonly PathNodes: Readonly<Record<string, string>>
}

declare module '../../api/engine/answers.ts' {
  interface Answers {
    'GET /shoal/removed-services': RemovedServicesJson
  }
}
