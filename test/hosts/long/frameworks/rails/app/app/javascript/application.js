if (location.pathname === '/notes') import('notes')
