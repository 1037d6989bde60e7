/** Shoal extension: a response header with a warning, which the command line prints. */
export const WARNING_HEADER = 'shoal-warning'
