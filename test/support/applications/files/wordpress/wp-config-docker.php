<?php
function container_setting(string $name, string $default): string
{
    $file = getenv("WORDPRESS_{$name}_FILE");
    return $file ? rtrim(file_get_contents($file), "\r\n") : (getenv("WORDPRESS_$name") ?: $default);
}

$defaults = ['HOST' => 'mysql', 'NAME' => 'wordpress', 'USER' => '', 'PASSWORD' => '', 'CHARSET' => 'utf8mb4'];
foreach ($defaults as $name => $default) {
    define("DB_$name", container_setting("DB_$name", $default));
}
foreach (['AUTH', 'SECURE_AUTH', 'LOGGED_IN', 'NONCE'] as $purpose) {
    foreach (["{$purpose}_KEY", "{$purpose}_SALT"] as $name) {
        define($name, container_setting($name, hash_hmac('sha256', $name, 'RANDOM_SEED')));
    }
}
unset($defaults, $default, $purpose, $name);
$table_prefix = container_setting('TABLE_PREFIX', 'wp_');
if (str_contains($_SERVER['HTTP_X_FORWARDED_PROTO'] ?? '', 'https')) {
    $_SERVER['HTTPS'] = 'on';
}
eval(container_setting('CONFIG_EXTRA', ''));

// Unlike the official image: a test makes no outside requests, runs no cron and installs no updates.
defined('WP_HTTP_BLOCK_EXTERNAL') || define('WP_HTTP_BLOCK_EXTERNAL', true);
defined('DISABLE_WP_CRON') || define('DISABLE_WP_CRON', true);
defined('AUTOMATIC_UPDATER_DISABLED') || define('AUTOMATIC_UPDATER_DISABLED', true);

require_once ABSPATH . 'wp-settings.php';
