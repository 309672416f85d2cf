# The commands for certificates, logins, users and roles.
cairn_library(cairn_cli_security UNOPTIMISED
  SOURCES auth_audit.cc auth_can.cc auth_client.cc auth_close.cc auth_commands.cc auth_setup.cc caller_list.cc
          cert_commands.cc certificate_folder.cc commands.cc consul_acls.cc consul_import.cc consul_rules.cc
          grant_commands.cc grant_text.cc password_input.cc reset_root.cc role_commands.cc token_commands.cc
          user_commands.cc
  LINK cairn_terminal cairn_crypto)
