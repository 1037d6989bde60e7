export const chart = Object.assign(document.createElement('p'), { textContent: 'Chart of version 1' })
