<?php
return Illuminate\Foundation\Application::configure(dirname(__DIR__))
    ->withRouting(web: __DIR__ . '/../routes/web.php', health: '/up')
    ->withMiddleware()
    ->withExceptions()
    ->create();
